// threads.js has types only for `require`. This is what they say.
declare module 'threads/observable' {
  export { Observable } from 'observable-fns';
}
