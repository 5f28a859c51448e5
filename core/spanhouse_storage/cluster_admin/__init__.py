"""Administration of a cluster: joining and listing servers, and adding shards."""
