#ifndef KITH_BACKUP_SPARSE_FILES_H
#define KITH_BACKUP_SPARSE_FILES_H
/* Brings back the holes of sparse files, which restic before 0.15 restores as zeros. */

/* Nothing else may use the tree. Contents and times stay the same. A file that cannot be changed is skipped. */
void sparse_files_dig_holes(const char *directory);

#endif
