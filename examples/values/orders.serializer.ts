import { ObjectId } from 'bson';
import { addExtension, Packr } from 'msgpackr';

addExtension({
  Class: ObjectId,
  type: 1,
  write: (id: ObjectId) => id.toHexString(),
  read: (hex: string) => new ObjectId(hex),
});

export const serializer: Packr = new Packr({ moreTypes: true });
