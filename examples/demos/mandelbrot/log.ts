import { element } from '../shared/element.js';

const MAX_ENTRIES = 4;
export type Tone = 'calm' | 'good' | 'bad';

/** Shows the most recent events, newest first. */
export class Log {
  private readonly list: HTMLElement;

  constructor(list: HTMLElement) {
    this.list = list;
  }

  note(text: string, tone: Tone = 'calm'): void {
    const time = new Date().toLocaleTimeString('en-GB');
    const item = element('li', tone, element('time', '', time), element('span', '', text));
    this.list.prepend(item);
    while (this.list.children.length > MAX_ENTRIES) this.list.lastElementChild?.remove();
  }
}
