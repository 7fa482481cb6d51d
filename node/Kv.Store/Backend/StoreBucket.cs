namespace Kv.Store;

/// <summary>The top-level buckets of the database file, named as in etcd.</summary>
public enum StoreBucket
{
    Key,
    Meta,
    Lease,
    Alarm,
    Members,
    MembersRemoved,
    Cluster,
    Auth,
    AuthUsers,
    AuthRoles,
}
