// DHT_ASIO_OPTIONS: a bit for each of the program's macros that change the layout of Asio's classes. See dht/asio.h.
#pragma once

#ifdef ASIO_DISABLE_THREADS
#define DHT_ASIO_OPTION_0 1
#else
#define DHT_ASIO_OPTION_0 0
#endif
#ifdef ASIO_DISABLE_EPOLL
#define DHT_ASIO_OPTION_1 2
#else
#define DHT_ASIO_OPTION_1 0
#endif
#ifdef ASIO_HAS_IO_URING
#define DHT_ASIO_OPTION_2 4
#else
#define DHT_ASIO_OPTION_2 0
#endif
#ifdef ASIO_ENABLE_HANDLER_TRACKING
#define DHT_ASIO_OPTION_3 8
#else
#define DHT_ASIO_OPTION_3 0
#endif
#ifdef ASIO_USE_TS_EXECUTOR_AS_DEFAULT
#define DHT_ASIO_OPTION_4 16
#else
#define DHT_ASIO_OPTION_4 0
#endif
#ifdef ASIO_DISABLE_THREAD_KEYWORD_EXTENSION
#define DHT_ASIO_OPTION_5 32
#else
#define DHT_ASIO_OPTION_5 0
#endif

#define DHT_ASIO_OPTIONS                                                                               \
  (DHT_ASIO_OPTION_0 | DHT_ASIO_OPTION_1 | DHT_ASIO_OPTION_2 | DHT_ASIO_OPTION_3 | DHT_ASIO_OPTION_4 | \
   DHT_ASIO_OPTION_5)
