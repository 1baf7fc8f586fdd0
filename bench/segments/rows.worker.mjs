import { answeringRollCall } from '../support/roll-call.mjs';

const AIRPORTS = ['ATL', 'BOS', 'DEN', 'DFW', 'JFK', 'LAX', 'ORD', 'SEA', 'SFO'];

/** Yields rows of about 65 bytes of JSON. */
function* flights({ rows }) {
  for (let id = 0; id < rows; id++)
    yield { id, date: `2001/01/${id % 28} 10:${id % 60}`, delay: id % 97, origin: AIRPORTS[id % AIRPORTS.length] };
}

export default answeringRollCall(flights);
