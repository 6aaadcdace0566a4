#ifndef KITH_RUNNER_PROBE_H
#define KITH_RUNNER_PROBE_H
/*
 * kith-run probe DATA IMAGE_BYTES: checks that this host could start an instance, and fetches its image or artifact.
 * It starts nothing. kithd runs it before it stops a healthy instance that this one would replace.
 *
 * Descriptor 3 has the run_intent. It checks runc, the image, devices and required paths of the host for a container,
 * and the user and the program otherwise. Exit status 0: nothing is missing; else standard error says what is.
 */
int probe_run(const char *data, const char *image_bytes);

#endif
