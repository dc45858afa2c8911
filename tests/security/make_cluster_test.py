"""The files of dhtd make-cluster. tests/deploy/production_test.py runs such a cluster as a service."""
import ipaddress
import os
import pathlib
import random
import re
import subprocess
import unittest

from support import DHTD
from support.case import NodeTest
from harness import HOST, PATIENCE, free_ports
from harness.site import Site


class MakeClusterTest(NodeTest):

    def make(self, *arguments, exit_code=0, command="make-cluster"):
        done = subprocess.run([DHTD, command, *arguments], cwd=self.directory, umask=0, capture_output=True,
                              text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, exit_code, done.stderr)
        return done.stderr if exit_code else done.stdout

    def files(self):
        return {path: path.is_file() and path.read_text() for path in self.directory.rglob("*")}

    def option(self, name):
        """The option's value for each folder."""
        return {path.parent.name: re.search(rf"^{name} = (.*)", path.read_text(), re.M)[1]
                for path in self.directory.glob("site/*/dhtd.conf")}

    def test_secrets_are_private_and_stand_once(self):
        printed = self.make("site", "a", "b", "c")
        files = self.files()
        for path in self.directory.glob("site/**/*"):
            self.assertEqual(path.stat().st_mode & 0o077, 0o044 if path.name == "authority.pem" else 0, path)
            if path.name.endswith((".token", "key.pem")):
                secret = files[path].split("PRIVATE KEY-----", 1)[-1].strip()
                self.assertEqual([other for other, text in files.items() if text and secret in text], [path])
                self.assertNotIn(secret, printed)

    def check(self, folder, *options):
        return subprocess.run([DHTD, "--config=dhtd.conf", "--check", *options], cwd=self.directory / "site" / folder,
                              capture_output=True, timeout=PATIENCE, check=False).returncode

    def test_adding_and_removing_a_host_keeps_the_edits(self):
        self.make("site", "a", "b", "c")
        config = self.directory / "site/a/dhtd.conf"
        config.write_text(re.sub(r"join = (.*)", r'join = "\1,x:1" # mine\nzone = one\nlua = true', config.read_text()))
        (self.directory / "site/b/install.sh").write_text("mine")
        before = self.files()
        self.assertIn("First set 'zone'", self.make("site", "d.example.:7000", command="add-host"))
        self.assertEqual(self.option("join")["a"], '"a:9876,b:9876,c:9876,x:1,d.example.:7000" # mine')
        self.assertEqual(list(self.option("expect").values()), ["4"] * 4)
        self.assertIn("\n# zone = one\nlua = true\n", (self.directory / "site/d.example./dhtd.conf").read_text())
        self.assertEqual(self.check("d.example."), 0)
        self.assertIn("dht leave d.example.", self.make("site", "d.example.", command="remove-host"))
        for command, host in (("add-host", "B"), ("add-host", "localhost"), ("remove-host", "a"), ("remove-host", "x")):
            self.assertIn("Nothing was changed", self.make("site", host, command=command, exit_code=1))
        self.assertLessEqual(before.items(), self.files().items())

    def test_a_folder_that_an_edit_would_miss_is_refused(self):
        self.make("site", "a", "b", "c", "d")
        config = self.directory / "site/d/dhtd.conf"
        text = config.read_text()
        for old, new in (("name = d", ""), ("port = 9876", ""), ("/key.pem", "/x/key.pem"),
                         ("= d:9876", "= c:9876")):
            config.write_text(text.replace(old, new))
            self.assertIn("d/dhtd.conf", self.make("site", command="renew-certificates", exit_code=1))
        config.unlink()
        self.assertIn("d/dhtd.conf", self.make("site", command="renew-certificates", exit_code=1))
        config.write_text(text)
        self.assertIn("already has the name", self.make("site", "d.", command="add-host", exit_code=1))
        self.assertIn("root@a\n", self.make("site", "a:7000", command="add-host"))

    def test_a_new_certificate_does_not_name_a_machine_with_two_nodes(self):
        self.make("site", "a:7000", "a:7001", "b")
        for folder in self.directory.glob("site/a*"):
            for path in folder.glob("*.pem"):
                path.unlink()
            self.make(str(folder), "a", "alias", "--authority=site/operator/authority-key.pem",
                      command="make-certificate")
        self.assertNotIn("also has the name", self.make("site", "c", command="add-host"))

    def test_an_edit_that_cannot_write_leaves_nothing_behind(self):
        self.make("site", "b", "c", "d")
        (self.directory / "site/d/dhtd.conf.new/obstacle").mkdir(parents=True)
        before = self.files()
        self.assertIn("d/dhtd.conf.new", self.make("site", "a", command="add-host", exit_code=1))
        self.assertEqual(self.files(), before)

    def test_a_renewal_keeps_further_names_and_a_check_changes_nothing(self):
        self.make("site", "a", "b", "c")
        for path in self.directory.glob("site/a/*.pem"):
            path.unlink()
        self.make("site/a", "balancer", "--authority=site/operator/authority-key.pem", command="make-certificate")
        before = self.files()
        self.assertEqual([self.check("a"), self.check("b"), self.check("b", "--tokens=key.pem"),
                          self.check("b", "--member-file=data/member")], [2, 0, 2, 2])
        self.make("site", command="renew-certificates")
        self.assertEqual([self.check("a"), self.check("a", "--advertise=balancer:1")], [0, 0])
        self.assertCountEqual([path.name for path, _ in self.files().items() - before.items()],
                              ["certificate.pem", "key.pem"] * 3)

    def test_forms_of_a_host(self):
        self.make("site", "DB1", "192.0.2.1:7000", "192.0.2.1", "2001:db8::1", "operator")
        self.assertEqual(self.option("advertise"), {
            "db1": "db1:9876", "192.0.2.1-7000": "192.0.2.1:7000", "192.0.2.1-9876": "192.0.2.1:9876",
            "ip6_2001_db8__1": "[2001:db8::1]:9876", "operator-9876": "operator:9876"})
        self.assertEqual(self.option("host")["ip6_2001_db8__1"], "::")

    def test_a_pasted_list_gives_its_hosts(self):
        chance = random.Random(1)
        for number in range(10):
            text = "".join(host + chance.choice([",", ", ", " ,", "\r\n", "\r\n\r\n", "\t", "\n\ufeff"])
                           for host in ("\ufeffa", "b:7000", "[2001:db8::1]"))
            self.make(f"site{number}", *chance.choice([[text], re.findall(r"[^ \t\n]+", text)]))
            self.assertIn("\njoin = a:9876,b:7000,[2001:db8::1]:9876\n",
                          (self.directory / f"site{number}/a/dhtd.conf").read_text(), repr(text))
        self.assertIn("names 2", self.make("site", "a,,b,", exit_code=1))
        self.make("site", "a,b,c")
        self.assertIn("not one host", self.make("site", "d,e", command="add-host", exit_code=1))
        self.make("site", "d\r", command="add-host")
        self.make("site", "a,", command="remove-host")
        self.assertEqual(self.option("join"), dict.fromkeys("bcd", "b:9876,c:9876,d:9876"))
        self.make("tls", "x,y\r", command="make-certificate")
        self.assertEqual(self.check("b", "--advertise=y:1", *(f"--tls-{file}=../../tls/{file}.pem"
                                                              for file in ("certificate", "key", "authority"))), 0)

    def test_an_edit_reads_a_file_as_the_node_does(self):
        self.make("site", "a", "b", "c")
        script = (self.directory / "site/a/install.sh").read_bytes()
        for folder, line_end in (("a", b"\r"), ("b", b"\r\n")):
            for path in (self.directory / "site" / folder).iterdir():
                path.write_bytes(path.read_bytes().replace(b"name = a", b"name = 'node #1'")
                                 .replace(b"./key.pem", b".//key.pem").replace(b",c:", b"\njoin = c:")
                                 .replace(b"\n", line_end))
        self.make("site", "d", command="add-host")
        self.assertEqual(self.option("name"), {"a": "'node #1'", "b": "b", "c": "c", "d": "'d'"})
        self.assertEqual(self.option("expect"), dict.fromkeys("abcd", "4"))
        self.assertIn("join = a:9876,b:9876,d:9876\njoin = c:9876\n", (self.directory / "site/b/dhtd.conf").read_text())
        self.assertEqual({path.read_bytes() for path in self.directory.glob("site/*/install.sh")}, {script})
        self.assertIn("dht leave 'node #1'", self.make("site", "a", command="remove-host"))

    def test_all_spellings_of_an_address_mean_the_same(self):
        chance = random.Random(1)
        expected = {}
        for number in range(1, 20):
            address = ipaddress.ip_address("2001:db8::") + (chance.getrandbits(16) << chance.randrange(8, 80)) + number
            host = chance.choice([str(address), address.exploded, str(address).upper()])
            port = chance.randrange(1, 65536)
            word, port = chance.choice([(host, 9876), (f"[{host}]", 9876), (f"[{host}]:{port}", port)])
            expected[word] = f"[{address}]:{port}"
        self.make("site", *expected)
        self.assertCountEqual(self.option("advertise").values(), expected.values())

    def test_a_refusal_changes_nothing(self):
        self.make("site", "a", "b", "c")
        before = self.files()
        for host in ("..", "../c", "c;d", "root@c", "c:0", "c:70000", "192.0.2.256", "*", "c\nlua = true"):
            self.assertIn("is not a host", self.make("new", "a", "b", host, exit_code=1))
        for words, message in {"a b c": "at least 3", "new a b A:9876": "twice", "new a b 0::0": "no address",
                               "new a b localhost": "cannot connect", "site d e f": "exists already",
                               "new db:1 db:2 db-1": "two nodes would be named db-1",
                               "site/a/secret a b c": "cannot be created"}.items():
            self.assertIn(message, self.make(*words.split(), exit_code=1))
        self.assertEqual(self.files(), before)

    def test_the_options_that_release_0_7_0_wrote_still_start_a_cluster(self):
        template = (pathlib.Path(__file__).parent / "support/dhtd_0.7.0.conf.in").read_text()
        site = Site(self.servers)
        seeds = ",".join(f"{HOST}:{port}" for port in site.ports)
        nodes = []
        for port in site.ports:
            folder = site.folder(port)
            (folder / "dhtd.conf").write_text(template.format(name=folder.name, address=f"{HOST}:{port}", port=port,
                                                              listen_host=HOST, seeds=seeds, count=3))
            self.assertEqual(self.check(folder.name), 0)
            node = self.servers.add_node(folder.name, port, "--config=dhtd.conf", "--threads=1", "--partitions=16",
                                         "--lease=3000", access={"token": site.token, "tls": site.tls},
                                         wrapper=("env", "-C", folder))
            nodes.append(node.start())
        self.servers.wait_until_safe(nodes)
        self.assertEqual(nodes[0].request("PUT", "/kv/key", b"value").status, 201)
        self.assertEqual(nodes[1].get("/kv/key"), b"value")
        self.assertEqual(nodes[2].status()["replicas"], 3)
        self.assertEqual(len(list(site.directory.glob("*/data/format"))), 3)

    def test_printed_commands_start_a_cluster_without_the_package(self):
        printed = self.make("the team's site", *(f"127.0.0.1:{port}" for port in free_ports(3)))
        self.assertIn("share a machine", printed)
        *commands, last = re.findall(r"^  (.*)", printed, re.M)
        self.assertEqual(last, "dht doctor")
        apps = pathlib.Path(DHTD).resolve().parents[1]
        script = "\n".join(["trap 'kill -KILL $(jobs -p); wait' EXIT", *commands, "cd /; dht put k v; dht get k"])
        output = subprocess.check_output(
            ["timeout", str(2 * PATIENCE), "bash", "-ec", script], cwd=self.directory, text=True,
            env={"PATH": f"{apps}/dhtd:{apps}/dht:{os.environ['PATH']}", "DHTD_THREADS": "1", "DHTD_PARTITIONS": "16",
                 "DHTD_LEASE": "3000", "DHTD_LOG_LEVEL": "error", "XDG_STATE_HOME": os.environ["XDG_STATE_HOME"]})
        self.assertEqual(output.splitlines()[-1], "v")
        self.assertEqual(len(list(self.directory.glob("*/*/data"))), 3)


if __name__ == "__main__":
    unittest.main()
