# A standby at a second site. Pass this file after the source's values, which are values-production.yaml with your
# changes. docs/backup/two-sites/git.md has the steps. Fill in the two empty values, or pass them with --set.
# For Google or Azure, pass one more file after this one, which sets s3 to null in both destinations.

spec:
  standby:
    # If the source has another name or namespace, add cluster and namespace.
    # To make an old source a standby, add setAside with its status.clusterId.
    destination:
      s3:
        # The source's bucket. Add its region or endpoint, and its prefix.
        bucket: ""
        # It must list and read the source's archive, and write below replaced/ there.
        credentialsSecret: s3-access
  # The archive uses this destination too. Only the store changes, so both keep the source's encryption. If the source's
  # values have spec.archive.destination or spec.upgrade.destination, change the bucket there as well.
  snapshots:
    destination:
      s3:
        # This site's own bucket. Set region or endpoint if they differ from the source's.
        bucket: ""
        credentialsSecret: s3-west
