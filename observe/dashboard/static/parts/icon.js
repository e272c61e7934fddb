import { html } from '../core/dom.js';

const circle = 'M10 2.5a7.5 7.5 0 1 0 0 15a7.5 7.5 0 0 0 0-15z';

const paths = {
  ok: `${circle}M6.8 10.2l2.2 2.2l4.2-4.6`,
  info: `${circle}M10 9.3v4.2M10 6.5v.1`,
  warning: 'M10 3L2.3 16.5h15.4zM10 8.3v3.5M10 14.1v.1',
  critical: `${circle}M10 6.2v4.6M10 13.6v.1`,
  lock: 'M4.5 9h11v8h-11zM7 9V6a3 3 0 0 1 6 0v3',
  moon: 'M16.8 11.8A7.2 7.2 0 0 1 8.2 3.2a7.2 7.2 0 1 0 8.6 8.6z',
  sun: 'M10 6.8a3.2 3.2 0 1 0 0 6.4a3.2 3.2 0 0 0 0-6.4zM10 2v1.6M10 16.4V18M2 10h1.6M16.4 10H18M4.3 4.3l1.2 1.2M14.5 14.5l1.2 1.2M4.3 15.7l1.2-1.2M14.5 5.5l1.2-1.2',
};

/** @param {{name: keyof typeof paths}} props */
export const Icon = ({ name }) => html`<svg class="icon" viewBox="0 0 20 20" aria-hidden="true"><path d=${paths[name]} /></svg>`;
