#include "ReservationPage.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const struct reservation_page_file files[] = {
    {"amount.js", (const unsigned char[]){
#embed "Page/amount.js"
        , 0}},
    {"api.js", (const unsigned char[]){
#embed "Page/api.js"
        , 0}},
    {"best.js", (const unsigned char[]){
#embed "Page/best.js"
        , 0}},
    {"cart.js", (const unsigned char[]){
#embed "Page/cart.js"
        , 0}},
    {"catalogue.js", (const unsigned char[]){
#embed "Page/catalogue.js"
        , 0}},
    {"dom.js", (const unsigned char[]){
#embed "Page/dom.js"
        , 0}},
    {"entry.js", (const unsigned char[]){
#embed "Page/entry.js"
        , 0}},
    {"explain.js", (const unsigned char[]){
#embed "Page/explain.js"
        , 0}},
    {"goods.js", (const unsigned char[]){
#embed "Page/goods.js"
        , 0}},
    {"hall.js", (const unsigned char[]){
#embed "Page/hall.js"
        , 0}},
    {"holds.js", (const unsigned char[]){
#embed "Page/holds.js"
        , 0}},
    {"index.html", (const unsigned char[]){
#embed "Page/index.html"
        , 0}},
    {"labels.js", (const unsigned char[]){
#embed "Page/labels.js"
        , 0}},
    {"layout.js", (const unsigned char[]){
#embed "Page/layout.js"
        , 0}},
    {"line.js", (const unsigned char[]){
#embed "Page/line.js"
        , 0}},
    {"map.js", (const unsigned char[]){
#embed "Page/map.js"
        , 0}},
    {"nights.js", (const unsigned char[]){
#embed "Page/nights.js"
        , 0}},
    {"openapi.json", (const unsigned char[]){
#embed "Page/openapi.json"
        , 0}},
    {"opening.js", (const unsigned char[]){
#embed "Page/opening.js"
        , 0}},
    {"operator-actions.js", (const unsigned char[]){
#embed "Page/operator-actions.js"
        , 0}},
    {"operator-catalogue.js", (const unsigned char[]){
#embed "Page/operator-catalogue.js"
        , 0}},
    {"operator-common.js", (const unsigned char[]){
#embed "Page/operator-common.js"
        , 0}},
    {"operator-diagnostics.js", (const unsigned char[]){
#embed "Page/operator-diagnostics.js"
        , 0}},
    {"operator-dialog.js", (const unsigned char[]){
#embed "Page/operator-dialog.js"
        , 0}},
    {"operator-items.js", (const unsigned char[]){
#embed "Page/operator-items.js"
        , 0}},
    {"operator-lines.js", (const unsigned char[]){
#embed "Page/operator-lines.js"
        , 0}},
    {"operator-nights.js", (const unsigned char[]){
#embed "Page/operator-nights.js"
        , 0}},
    {"operator-orders.js", (const unsigned char[]){
#embed "Page/operator-orders.js"
        , 0}},
    {"operator-reservation.js", (const unsigned char[]){
#embed "Page/operator-reservation.js"
        , 0}},
    {"operator-search.js", (const unsigned char[]){
#embed "Page/operator-search.js"
        , 0}},
    {"operator-style.css", (const unsigned char[]){
#embed "Page/operator-style.css"
        , 0}},
    {"operator-words.js", (const unsigned char[]){
#embed "Page/operator-words.js"
        , 0}},
    {"operator.html", (const unsigned char[]){
#embed "Page/operator.html"
        , 0}},
    {"operator.js", (const unsigned char[]){
#embed "Page/operator.js"
        , 0}},
    {"orders.js", (const unsigned char[]){
#embed "Page/orders.js"
        , 0}},
    {"places.js", (const unsigned char[]){
#embed "Page/places.js"
        , 0}},
    {"poster.js", (const unsigned char[]){
#embed "Page/poster.js"
        , 0}},
    {"reserve.js", (const unsigned char[]){
#embed "Page/reserve.js"
        , 0}},
    {"say.js", (const unsigned char[]){
#embed "Page/say.js"
        , 0}},
    {"send.js", (const unsigned char[]){
#embed "Page/send.js"
        , 0}},
    {"shelf.js", (const unsigned char[]){
#embed "Page/shelf.js"
        , 0}},
    {"shop.js", (const unsigned char[]){
#embed "Page/shop.js"
        , 0}},
    {"status.js", (const unsigned char[]){
#embed "Page/status.js"
        , 0}},
    {"style.css", (const unsigned char[]){
#embed "Page/style.css"
        , 0}},
    {"words.js", (const unsigned char[]){
#embed "Page/words.js"
        , 0}},
};

const struct reservation_page_file *const reservation_page_files = files;
const size_t reservation_page_file_count = sizeof files / sizeof *files;
