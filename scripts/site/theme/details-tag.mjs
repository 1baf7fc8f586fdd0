// The block `@details` is the long form of `@remarks`. The reference shows it in their place, and the build leaves it out of
// the declarations, so that an editor's hover stays short.
import { Application, CommentTag, Converter } from 'typedoc';

const TAG = '@details';

export function showDetails(app) {
  app.on(Application.EVENT_BOOTSTRAP_END, () => {
    app.options.setValue('blockTags', [...app.options.getValue('blockTags'), TAG]);
  });
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const { comment } of Object.values(project.reflections)) {
      const details = comment?.getTag(TAG);
      if (!details) continue;
      comment.removeTags(TAG);
      comment.removeTags('@remarks');
      comment.blockTags.unshift(new CommentTag('@remarks', details.content));
    }
  });
}
