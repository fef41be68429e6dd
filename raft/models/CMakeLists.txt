# Small models of the protocols: what takes a moment is a test; ci/nightly makes every run to its end.
foreach(model async decide feed journal late local merge once orphans split time)
  orrery_program(orrery_model_${model} SOURCES ${model}.cc)
  add_test(NAME orrery_model_${model} COMMAND orrery_model_${model})
endforeach()
