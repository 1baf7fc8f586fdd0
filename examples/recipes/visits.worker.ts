import { exposeSolvers } from 'rearguard/worker';

const visits = new Map<string, number>();

export default exposeSolvers({
  visit(user: string) {
    visits.set(user, (visits.get(user) ?? 0) + 1);
    return visits.get(user);
  },
  users() {
    return [...visits.keys()];
  },
});
