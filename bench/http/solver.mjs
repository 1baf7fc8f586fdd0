import { answeringRollCall } from '../support/roll-call.mjs';

export default answeringRollCall(parseMovie);

function parseMovie(line) {
  const movie = JSON.parse(line);
  return { ...movie, year: new Date(movie['Release Date']).getFullYear() };
}
