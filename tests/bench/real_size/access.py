"""The credentials of the clients. They are plain values, because the load has its own process."""
import dataclasses
import ssl
from pathlib import Path

from harness.resp import Connection


@dataclasses.dataclass(frozen=True)
class Access:
    token: str | None = None
    authority: Path | None = None

    def connect(self, port: int, timeout_seconds: float) -> Connection:
        tls = ssl.create_default_context(cafile=self.authority) if self.authority else None
        return Connection(port, timeout_seconds, self.token, tls=tls)

    @property
    def environment(self) -> dict[str, str]:
        return {"DHT_TOKEN": self.token, "DHT_TLS_AUTHORITY": str(self.authority)} if self.token else {}
