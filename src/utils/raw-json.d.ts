// TypeScript's libraries do not declare these functions yet.

interface JSON {
  rawJSON(text: string): object;
  isRawJSON(value: unknown): boolean;
}
