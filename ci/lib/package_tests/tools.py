"""The programs that the tests need from conda-forge. They are installed once."""


from lib.installers import put_on_path

CONDA = ["kubernetes-helm=4.2.0", "kubernetes-server=1.34.3", "etcd=3.4.16", "actionlint=1.7.12"]
CONDA_PROGRAMS = {"helm", "kube-apiserver", "etcd", "actionlint"}
S3_SERVER = "seaweedfs=4.18"
COMPOSE = "docker-compose=2.40.1"


def install_from_conda(programs: set[str]) -> None:
    if programs & CONDA_PROGRAMS:
        put_on_path("conda", CONDA)
    if "docker-compose" in programs:
        put_on_path("compose", [COMPOSE])
    if "weed" in programs:
        put_on_path("seaweedfs", [S3_SERVER])
