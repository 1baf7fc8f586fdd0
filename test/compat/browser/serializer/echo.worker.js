import { exposeSolver } from 'rearguard/worker';
import { serializer } from '../../../fixtures/serializer/serializer.mjs';

exposeSolver((task) => task, { serializer });
