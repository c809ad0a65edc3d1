"""A real Slurm with three nodes, each in its own namespaces."""

import contextlib
import os
import shutil
import subprocess

import pytest

from ...ray_runs import wait_until
from ...three_hosts import ADDRESSES, ThreeHosts

CONFIGURATION = """\
ClusterName=test
SlurmctldHost=host1({head})
AuthType=auth/munge
AuthInfo=socket={shared}/munge.socket
SlurmUser=root
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
DefMemPerNode=4000
GresTypes=gpu
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
MpiDefault=none
KillWait=120
ReturnToService=2
SlurmdParameters=config_overrides
StateSaveLocation={disk}
SlurmdSpoolDir={disk}
SlurmctldPidFile={disk}/slurmctld.pid
SlurmdPidFile={disk}/slurmd.pid
SlurmctldLogFile={shared}/slurmctld.log
SlurmdLogFile={disk}/slurmd.log
{nodes}
PartitionName=normal Nodes=ALL Default=YES PriorityTier=1 MaxTime=30
PartitionName=urgent Nodes=ALL PriorityTier=2 MaxTime=30
"""


class Slurm:
    """Runs Slurm's commands on the first host, in the folder `shared`."""

    def __init__(self, hosts):
        self.hosts, self.shared = hosts, hosts.folder
        self._variables = ["env", f"--chdir={self.shared}", f"SLURM_CONF={self.shared}/slurm.conf"]

    def __call__(self, *command):
        status, output = self.hosts.told(1, *self._variables, f"TMPDIR={self.hosts.disk}", *command)
        assert status == 0, output
        return output.strip()

    def state(self, job):
        return self("squeue", "--noheader", "--states=all", "--format=%T", f"--jobs={job}")

    def programs(self):
        """Returns the command lines of the processes on all hosts."""
        return {line for host in ADDRESSES for line in self.hosts.told(host, "ps", "-eo", "args=")[1].splitlines()}

    def temporary_folders(self):
        return [folder for host in ADDRESSES for folder in (self.shared / str(host)).glob("ng-*")]

    def name_hosts_like_debian(self):
        """Makes each host resolve its own name to 127.0.1.1."""
        for host, address in ADDRESSES.items():
            names = self.shared / f"names{host}"
            names.write_text((self.shared / "names").read_text().replace(address, "127.0.1.1"))
            assert self.hosts.told(host, "mount", "--bind", str(names), "/etc/hosts") == (0, "")

    def start(self):
        (self.shared / "gres.conf").write_text("Name=gpu File=/dev/null\nName=gpu File=/dev/zero\n")  # fake GPUs
        size = "CPUs=1 RealMemory=8000 Gres=gpu:2"
        nodes = "\n".join(f"NodeName=host{host} NodeAddr={address} {size}" for host, address in ADDRESSES.items())
        text = CONFIGURATION.format(head=ADDRESSES[1], shared=self.shared, disk=self.hosts.disk, nodes=nodes)
        (self.shared / "slurm.conf").write_text(text)
        (self.shared / "munge.key").write_bytes(os.urandom(1024))
        files = [f"--{name}-file={self.shared}/munge.{name}" for name in ("key", "pid", "log", "seed")]
        daemons = [(1, ["munged", "--force", f"--socket={self.shared}/munge.socket", *files]), (1, ["slurmctld"])]
        for host, command in [*daemons, *((host, ["slurmd"]) for host in ADDRESSES)]:
            assert self.hosts.run(host, *self._variables, *command, stderr=subprocess.DEVNULL).wait() == 0
        assert wait_until(lambda: self("sinfo", "--noheader", "--format=%D %t", "--partition=normal") == "3 idle")


@contextlib.contextmanager
def slurm_cluster():
    """Yields a `Slurm` whose processes all end with the block."""
    if not all(map(shutil.which, ("munged", "slurmctld", "slurmd", "sbatch"))):
        pytest.skip("needs Slurm: the Debian packages slurmctld, slurmd, slurm-client and munge")
    with ThreeHosts(ray=False) as hosts:
        slurm = Slurm(hosts)
        slurm.start()
        yield slurm
