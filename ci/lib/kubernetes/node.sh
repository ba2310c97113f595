# shellcheck shell=bash
# Process 1 of a node, in namespaces of its own: node.sh FOLDER POD_SUBNET RUNTIME IMAGE...
set -euo pipefail
[ $$ = 1 ]
cd "$1"
hostname "${1##*/}"
for folder in run var/lib var/log; do
    mkdir -p $folder
    mount --bind $folder /$folder
done
echo 1 >/proc/sys/net/ipv4/ip_forward

# A kubelet would set these for the whole machine. It gets ordinary files in their place.
for name in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes}; do
    echo 0 >"/run/${name##*/}"
    mount --bind "/run/${name##*/}" "/proc/sys/$name"
done

cat >pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "subnet": "$2", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END

# The nodes share the machine's cgroups, so none may manage them. Limits of pods are therefore not enforced.
cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:local"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = {bin_dir = "$3/usr/lib/cni", conf_dir = "$1"}
END

cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$(awk '/^nameserver/ { print $2 }' /etc/resolv.conf)]
clusterDomain: cluster.local
resolvConf: /dev/null
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
oomScoreAdj: 0
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
volumePluginDir: /var/lib/volume-plugins
runtimeRequestTimeout: 5m
END

containerd --config containerd.toml &>containerd.log &
until ctr version; do sleep 1; done
for image in "${@:4}"; do
    ctr --namespace k8s.io images import "$image"
done
# An image that is pulled is also known by its digest. One that is imported is not.
ctr --namespace k8s.io images list | awk '$1 ~ /seawall:/ { print $1, $3 }' | while read -r name digest; do
    ctr --namespace k8s.io images tag "$name" "${name%:*}@$digest"
done
kube-proxy --config ../kube-proxy.json &>kube-proxy.log &
kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" &>kubelet.log &
wait
