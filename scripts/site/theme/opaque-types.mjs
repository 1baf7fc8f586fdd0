// A type alias with the tag `@opaque` is described by its comment. The reference omits its definition, which consists of
// private steps of inference.
import { Application, Converter, UnknownType } from 'typedoc';

const TAG = '@opaque';

export function hideOpaqueDefinitions(app) {
  app.on(Application.EVENT_BOOTSTRAP_END, () => {
    app.options.setValue('modifierTags', [...app.options.getValue('modifierTags'), TAG]);
  });
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const alias of Object.values(project.reflections).filter(({ comment }) => comment?.hasModifier(TAG))) {
      alias.comment.removeModifier(TAG);
      project.removeTypeReflections(alias.type);
      alias.type = new UnknownType('…');
    }
  });
}
