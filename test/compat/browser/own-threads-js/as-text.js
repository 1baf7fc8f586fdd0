export const asText = { serialize: (value) => JSON.stringify(value), deserialize: (text) => JSON.parse(text) };
