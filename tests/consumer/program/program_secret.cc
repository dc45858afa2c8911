// Example of a program that uses dht-gnutls: it proves that it knows a cluster secret.
#include <dht/gnutls.h>

int main() {
  const dht::HmacSecret secret{"at least sixteen bytes"};
  return secret.verify("message", secret.prove("message")) ? 0 : 1;
}
