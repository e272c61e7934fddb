// The name of the application, which keeps its counters apart from those of other services on the same nodes.
import { variable } from '../variable.js';

/** The words in the names that frameworks, tutorials and project templates give to every application. */
const STOCK_WORDS = [
  'express fastify hono koa nest nestjs next nextjs node nodejs javascript js ts typescript',
  'api app application backend frontend proj project server service site web webapp website',
  'base build bundle conf config core dist index init main root routes run src',
  'boilerplate demo dev example hello local prod production quickstart sample starter template tutorial world',
].flatMap((line) => line.split(' '));
const STOCK_WORD = new RegExp(`^(my)?(${STOCK_WORDS.join('|')})?$`);

/** Returns the name in the option, or else in MURMURATE_APPLICATION, or else "". */
export function chosenApplication(option: string | undefined): string {
  const name = option?.trim() ?? '';
  if (name !== '') return name;
  return variable('MURMURATE_APPLICATION')?.trim() ?? '';
}

/** Reports whether other applications are likely to have this name too. */
export function isStockName(name: string): boolean {
  const words = name.toLowerCase().split(/[^\p{L}\p{N}]+/u);
  return words.every((word) => STOCK_WORD.test(word));
}
