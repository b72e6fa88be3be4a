// Embeds the files of the folder Page, so that the service is a single executable. `#embed` compiles far faster than
// `.embedInCode`.

#ifndef RESERVATION_PAGE_H
#define RESERVATION_PAGE_H

#include <stddef.h>

struct reservation_page_file {
    const char *_Nonnull name;
    // Null-terminated UTF-8.
    const unsigned char *_Nonnull text;
};

extern const struct reservation_page_file *_Nonnull const reservation_page_files;
extern const size_t reservation_page_file_count;

#endif
