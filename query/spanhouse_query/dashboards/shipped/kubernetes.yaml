name: Kubernetes
description: Nodes and workloads, from the receivers k8s_cluster and kubeletstats. Charts show the ten highest series.
variables:
- name: cluster
  title: Cluster
  label: k8s_cluster_name
  selector: k8s_node_condition_ready
  include_all: true
- name: namespace
  title: Namespace
  label: k8s_namespace_name
  selector: k8s_pod_phase
  include_all: true
panels:
- type: gauge
  title: Nodes that are not ready
  width: 3
  height: 3
  display: value
  thresholds: [{value: 1, level: critical}]
  queries:
  - instant: true
    expr: sum(last_over_time(k8s_node_condition_ready{k8s_cluster_name="$cluster"}[2m]) < bool 1)
- type: gauge
  title: Running pods
  width: 3
  height: 3
  display: value
  queries:
  - instant: true
    expr: sum(last_over_time(k8s_pod_phase{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}[2m]) == bool 2)
- type: gauge
  title: Pending pods
  width: 3
  height: 3
  display: value
  thresholds: [{value: 1, level: warning}]
  queries:
  - instant: true
    expr: sum(last_over_time(k8s_pod_phase{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}[2m]) == bool 1)
- type: gauge
  title: Restarts
  description: In the time range.
  width: 3
  height: 3
  display: value
  thresholds: [{value: 1, level: warning}]
  queries:
  - instant: true
    expr: >-
      sum(last_over_time(
      k8s_container_restarts{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace", k8s_pod_uid=~".*"}[$__range])
      - min_over_time(k8s_container_restarts{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}[$__range]))
- type: table
  title: Nodes
  description: CPU and memory are shares of what pods can allocate.
  width: 12
  height: 5
  unit: ratio
  queries:
  - expr: max by (k8s_cluster_name, k8s_node_name) (k8s_node_condition_ready{k8s_cluster_name="$cluster"} < bool 1)
    legend: Not ready
    unit: "{node}"
  - expr: >-
      max by (k8s_cluster_name, k8s_node_name) (k8s_node_cpu_usage{k8s_cluster_name="$cluster"})
      / max by (k8s_cluster_name, k8s_node_name) (k8s_node_allocatable_cpu)
    legend: CPU
  - expr: >-
      max by (k8s_cluster_name, k8s_node_name) (k8s_node_memory_working_set_bytes{k8s_cluster_name="$cluster"})
      / max by (k8s_cluster_name, k8s_node_name) (k8s_node_allocatable_memory_bytes)
    legend: Memory
  - expr: >-
      1 - max by (k8s_cluster_name, k8s_node_name) (k8s_node_filesystem_available_bytes{k8s_cluster_name="$cluster"})
      / max by (k8s_cluster_name, k8s_node_name) (k8s_node_filesystem_capacity_bytes)
    legend: Disk space
  - expr: >-
      sum by (k8s_cluster_name, k8s_node_name) (
      last_over_time(k8s_pod_phase{k8s_cluster_name="$cluster", k8s_node_name!=""}[2m]) == bool 2)
    legend: Pods
    unit: "{pod}"
- type: promql
  title: CPU of nodes
  description: In cores.
  queries:
  - expr: topk(10, max by (k8s_node_name) (k8s_node_cpu_usage{k8s_cluster_name="$cluster"}))
- type: promql
  title: Memory of nodes
  unit: By
  queries:
  - expr: topk(10, max by (k8s_node_name) (k8s_node_memory_working_set_bytes{k8s_cluster_name="$cluster"}))
- type: table
  title: Workloads
  description: Replicas of Deployments, StatefulSets and DaemonSets.
  width: 12
  queries:
  - expr: >-
      max by (k8s_cluster_name, k8s_namespace_name, workload) (label_join(clamp_min(
      k8s_deployment_desired{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"} - k8s_deployment_available
      or k8s_statefulset_desired_pods{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}
      - k8s_statefulset_ready_pods
      or k8s_daemonset_desired_scheduled_nodes{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}
      - k8s_daemonset_ready_nodes, 0),
      "workload", "", "k8s_deployment_name", "k8s_statefulset_name", "k8s_daemonset_name"))
    legend: Unavailable
  - expr: >-
      max by (k8s_cluster_name, k8s_namespace_name, workload) (label_join(
      {__name__=~"k8s_deployment_desired|k8s_statefulset_desired_pods|k8s_daemonset_desired_scheduled_nodes",
      k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"},
      "workload", "", "k8s_deployment_name", "k8s_statefulset_name", "k8s_daemonset_name"))
    legend: Desired
- type: promql
  title: CPU by service
  description: In cores.
  width: 4
  queries:
  - expr: >-
      topk(10, sum by (spanhouse_service) (
      last_over_time(container_cpu_usage{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}[2m])))
- type: promql
  title: Memory by service
  width: 4
  unit: By
  queries:
  - expr: >-
      topk(10, sum by (spanhouse_service) (last_over_time(
      container_memory_working_set_bytes{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}[2m])))
- type: promql
  title: Memory against the limit
  description: Of the fullest container of each service.
  width: 4
  unit: ratio
  queries:
  - expr: >-
      topk(10, max by (spanhouse_service) (
      container_memory_working_set_bytes{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}
      / on (k8s_cluster_name, k8s_namespace_name, k8s_pod_name, k8s_container_name) group_left ()
      max by (k8s_cluster_name, k8s_namespace_name, k8s_pod_name, k8s_container_name) (
      k8s_container_memory_limit_bytes)))
- type: promql
  title: Restarts in 20 minutes
  queries:
  - expr: >-
      topk(10, sum by (spanhouse_service) (last_over_time(
      k8s_container_restarts{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace", k8s_pod_uid=~".*"}[20m])
      - min_over_time(k8s_container_restarts{k8s_cluster_name="$cluster", k8s_namespace_name="$namespace"}[20m])) > 0)
- type: promql
  title: Volume usage
  unit: ratio
  queries:
  - expr: >-
      topk(10, 1 - min by (k8s_namespace_name, k8s_persistentvolumeclaim_name) (k8s_volume_available_bytes{
      k8s_cluster_name="$cluster", k8s_namespace_name="$namespace", k8s_persistentvolumeclaim_name!=""}
      / k8s_volume_capacity_bytes))
    legend: "{{k8s_namespace_name}}/{{k8s_persistentvolumeclaim_name}}"
