rspack build
