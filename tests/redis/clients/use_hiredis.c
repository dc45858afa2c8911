// hiredis. The requests `get`, `set` and `incr` are Redis commands as they are.
#include <hiredis/hiredis.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool next_reply_is(redisContext* client, const char* bytes, size_t size) {
  void* received = NULL;
  if (redisGetReply(client, &received) != REDIS_OK) return false;
  const redisReply* reply = received;
  const bool is_equal = reply->len == size && memcmp(reply->str, bytes, size) == 0;
  freeReplyObject(received);
  return is_equal;
}

// Writes and reads a long binary value in one pipeline.
static bool check(redisContext* client) {
  static char value[300000];
  for (size_t i = 0; i < sizeof value; ++i)
    value[i] = (char)i;
  redisAppendCommand(client, "SET hiredis:binary %b", value, sizeof value);
  redisAppendCommand(client, "GET hiredis:binary");
  return next_reply_is(client, "OK", 2) && next_reply_is(client, value, sizeof value);
}

static void run(redisContext* client, const char* command) {
  redisReply* reply = redisCommand(client, command);
  if (reply == NULL || reply->type == REDIS_REPLY_ERROR) {
    printf("error %s\n", reply == NULL ? client->errstr : reply->str);
  } else if (reply->type == REDIS_REPLY_INTEGER) {
    printf("ok %lld\n", reply->integer);
  } else {
    printf("ok %s\n", reply->type == REDIS_REPLY_NIL ? "-" : reply->str);
  }
  freeReplyObject(reply);
}

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  redisContext* client = redisConnect("127.0.0.1", atoi(argv[1]));
  char line[256];
  while (scanf(" %255[^\n]", line) == 1) {
    if (strcmp(line, "check") == 0) {
      puts(check(client) ? "ok" : "error the binary value did not come back");
    } else {
      run(client, line);
    }
    fflush(stdout);
  }
  redisFree(client);
}
