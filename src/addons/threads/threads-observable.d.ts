// threads.js has types only for `require`. These declarations mirror them.
declare module 'threads/observable' {
  export { Observable } from 'observable-fns';
}
