using Authpb;
using Etcdserverpb;
using Kv.Store;

namespace Kv.Node.Tests.Apply;

/// <summary>Tests applying user and role requests.</summary>
public sealed class AuthApplyTests : IDisposable
{
    private const int LongestName = 32768;

    private readonly ApplyHarness _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_user_is_stored_with_the_hash_that_was_logged()
    {
        Assert.Equal(KvError.None, Add("a", hashed: Convert.ToBase64String("hash"u8)));
        Assert.Equal("hash", PasswordOf("a"));
        _world.Restart();
        Assert.Equal("hash", PasswordOf("a"));
    }

    /// <summary>Maintenance.Hash covers the options, so they must be stored exactly as in etcd.</summary>
    [Fact]
    public void Options_that_were_not_given_are_stored_as_empty_ones()
    {
        Add("a", hashed: "");
        Assert.True(_world.Store.Backend.TryGet(StoreBucket.AuthUsers, "a"u8, out byte[] stored));
        Assert.Equal("0A01612200", Convert.ToHexString(stored));
    }

    [Fact]
    public void A_plaintext_password_in_an_old_entry_gets_the_same_hash_on_all_members()
    {
        using var other = new ApplyHarness();
        foreach (ApplyHarness world in (ApplyHarness[])[_world, other])
        {
            foreach (string name in (string[])["a", "b"])
            {
                Assert.Equal(KvError.None, world.Apply(
                    new InternalRaftRequest { AuthUserAdd = new() { Name = name, Password = "secret" } }));
            }
        }

        Assert.StartsWith("$2a$10$", PasswordOf("a"), StringComparison.Ordinal);
        Assert.True(BCrypt.Net.BCrypt.Verify("secret", PasswordOf("a")));
        Assert.False(BCrypt.Net.BCrypt.Verify("other", PasswordOf("a")));
        Assert.NotEqual(PasswordOf("a"), PasswordOf("b")); // each hash has its own salt
        foreach (string name in (string[])["a", "b"])
        {
            Assert.True(other.Store.Auth.TryGetUser(name, out User? user));
            Assert.Equal(PasswordOf(name), user.Password.ToStringUtf8());
        }

        Assert.Equal(KvError.None, _world.Apply(
            new InternalRaftRequest { AuthUserChangePassword = new() { Name = "a", Password = "changed" } }));
        Assert.True(BCrypt.Net.BCrypt.Verify("changed", PasswordOf("a")));
    }

    /// <summary>A client can send anything as the hash. If that crashed the apply lane, it would crash every member.
    /// </summary>
    [Fact]
    public void An_invalid_password_hash_is_rejected_without_a_crash()
    {
        const string NoBase64 = "!";
        Assert.Equal(KvError.PasswordGivenForNoPasswordUser, Add("a", NoBase64));
        Assert.Equal(KvError.None, Add("b", NoBase64, new UserAddOptions { NoPassword = true }));
        Assert.Equal("", PasswordOf("b"));

        Add("c", Convert.ToBase64String("hash"u8));
        Assert.Equal(KvError.PasswordGivenForNoPasswordUser, Change("c", NoBase64));
        Assert.Equal("hash", PasswordOf("c"));
        Assert.Equal(KvError.None, Change("b", Convert.ToBase64String("hash"u8)));
        Assert.Equal("", PasswordOf("b")); // a user without a password does not get one
    }

    /// <summary>Whether the change counts decides the auth revision, and so which later writes are too old.</summary>
    [Theory]
    [InlineData(false, "aGFzaA==", true)]
    [InlineData(false, "aGFzaB==", true)]
    [InlineData(false, "aGFz\r\naA=\n=", true)]
    [InlineData(false, "aGFz a\tA==", true)]
    [InlineData(false, "aGFzaA", false)]
    [InlineData(false, "aA==aA==", false)]
    [InlineData(false, "a===", false)]
    [InlineData(true, "!", false)]
    public void An_odd_hash_in_the_log_is_judged_as_by_earlier_releases(bool hasNoPassword, string hashed, bool counts)
    {
        Add("a", hashed: "", new UserAddOptions { NoPassword = hasNoPassword });

        KvError change = _world.Apply(new() { AuthUserChangePassword = new() { Name = "a", HashedPassword = hashed } });
        KvError add = _world.Apply(new() { AuthUserAdd = new() { Name = "b", HashedPassword = hashed } });

        Assert.Equal((counts, counts), (change == KvError.None, add == KvError.None));
    }

    /// <summary>A name that is too long for the page file would crash the commit lane on every member.</summary>
    [Fact]
    public void Names_are_limited_to_the_maximum_backend_key_length()
    {
        string longest = new('a', LongestName);
        Assert.Equal(KvError.None, Add(longest, hashed: ""));
        Assert.Equal(KvError.None, AddRole(longest));
        string longer = new('é', (LongestName / 2) + 1);
        Assert.Equal(KvError.RequestTooLarge, Add(longer, hashed: ""));
        Assert.Equal(KvError.RequestTooLarge, AddRole(longer));

        _world.Restart();
        Assert.Equal([longest], _world.Store.Auth.UserNames);
        Assert.Equal([longest], _world.Store.Auth.RoleNames);
    }

    private KvError Add(string name, string hashed, UserAddOptions? options = null) => _world.Apply(
        new InternalRaftRequest { AuthUserAdd = new() { Name = name, HashedPassword = hashed, Options = options } });

    private KvError Change(string name, string hashed) => _world.Apply(
        new InternalRaftRequest { AuthUserChangePassword = new() { Name = name, HashedPassword = hashed } });

    private KvError AddRole(string name) =>
        _world.Apply(new InternalRaftRequest { AuthRoleAdd = new() { Name = name } });

    private string PasswordOf(string name)
    {
        Assert.True(_world.Store.Auth.TryGetUser(name, out User? user));
        return user.Password.ToStringUtf8();
    }
}
