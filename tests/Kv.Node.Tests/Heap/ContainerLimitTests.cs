using Kv.Server.Heap;
using Kv.Testing;

namespace Kv.Node.Tests.Heap;

public sealed class ContainerLimitTests : IDisposable
{
    private const long MachineBytes = 4_000_000 * 1024L;
    private const string V2Mount = "30 25 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate";

    private readonly TempDirectory _root = new();

    public ContainerLimitTests() => Write("proc/meminfo", "MemTotal:        4000000 kB\nMemFree: 1 kB");

    public void Dispose() => _root.Dispose();

    [Fact]
    public void A_pod_on_cgroups_v2_is_followed_through_a_resize()
    {
        Write("proc/self/cgroup", "0::/");
        Write("proc/self/mountinfo", V2Mount);
        Write("sys/fs/cgroup/memory.max", "536870912");
        var limit = new ContainerLimit(_root.Path);
        Assert.Equal(512 << 20, limit.Read());

        Write("sys/fs/cgroup/memory.max", "1073741824");
        Assert.Equal(1 << 30, limit.Read());
        Write("sys/fs/cgroup/memory.max", "max");
        Assert.Equal(MachineBytes, limit.Read());
        File.Delete(_root["sys/fs/cgroup/memory.max"]);
        Assert.Null(limit.Read());
    }

    [Fact]
    public void The_limit_of_a_parent_applies_to_a_service()
    {
        Write("proc/self/cgroup", "0::/kv.slice/kv-node.service");
        Write("proc/self/mountinfo", V2Mount);
        Write("sys/fs/cgroup/kv.slice/memory.max", "1000000000");
        Write("sys/fs/cgroup/kv.slice/kv-node.service/memory.max", "max");
        Assert.Equal(1_000_000_000, new ContainerLimit(_root.Path).Read());
    }

    [Fact]
    public void A_container_on_cgroups_v1_finds_its_own_group_at_the_mount_point()
    {
        Write("proc/self/cgroup", "5:cpu,cpuacct:/pods/a\n4:memory:/pods/a\n0::/");
        Write(
            "proc/self/mountinfo",
            $"{V2Mount}\n31 25 0:27 /pods/a /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct\n"
            + "32 25 0:28 /pods/a /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory");
        Write("sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456");
        var limit = new ContainerLimit(_root.Path);
        Assert.Equal(256 << 20, limit.Read());

        Write("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
        Assert.Equal(MachineBytes, limit.Read());
    }

    [Fact]
    public void Without_cgroups_there_is_no_limit_to_follow() => Assert.Null(new ContainerLimit(_root.Path).Read());

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_root[path])!);
        File.WriteAllText(_root[path], text + "\n");
    }
}
