// The usage of `dhtd make-token`, `dhtd make-secret` and `dhtd make-certificate`.
#pragma once

namespace dhtd {

inline constexpr const char* kMakeCommandsUsage =
    "  dhtd make-token FILE NAME ROLE [PREFIX]  prints a new token, and adds it to the file of --tokens.\n"
    "                                           ROLE: read, write or operate. PREFIX: the key prefix it may use\n"
    "  dhtd make-secret FILE                    adds a new secret to the file of --cluster-secret-file\n"
    "  dhtd make-certificate DIR [HOST...]      writes certificate.pem, key.pem and authority.pem, for development:\n"
    "                                           valid for one year, for localhost and these names or addresses\n"
    "      --keep-authority FILE                also writes the new authority with its key into FILE, outside of DIR\n"
    "      --authority FILE                     signs with the authority in such a FILE, for a further node\n";

}  // namespace dhtd
