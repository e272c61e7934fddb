/** @import { Override } from '../../types.js' */
import { html } from '../core/dom.js';
import { Badge } from './widgets.js';

/** @param {{override: Override}} props ForceBadge marks an override that has no effect, or may have none. */
export function ForceBadge({ override }) {
  if (override.in_force_unknown) return html`<${Badge} tone="info">Policy unknown here<//>`;
  if (!override.in_force) return html`<${Badge} tone="warning">Not in force<//>`;
  return override.abandoned && html`<${Badge} tone="warning">Its limit gets no checks<//>`;
}
