import { exposeSolver } from 'rearguard/worker';
import { serializer } from '../../../../test/fixtures/serializer/serializer.mjs';

exposeSolver((task) => task, { serializer });
