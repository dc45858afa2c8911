// send_doctor_report: answers `GET /dht/doctor`. Programs rely on its JSON: fields may be added, but not renamed.
//
// Thread rule: called from many threads at once.
#pragma once

#include "doctor/doctor.h"
#include "http/responder.h"

namespace dhtd {

void send_doctor_report(doctor::Doctor& doctor, const http::Request& request, http::Responder responder);

}  // namespace dhtd
