using System.Net;
using Kv.Grpc;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

public sealed class PortUsersTests
{
    private readonly ManualTime _time = new();

    [Fact]
    public void A_client_is_absent_from_the_end_of_its_last_connection()
    {
        var users = new PortUsers(_time);
        Action first = users.Enter(IPAddress.Loopback, hasTls: false);
        Action second = users.Enter(IPAddress.Loopback.MapToIPv6(), hasTls: false);
        first();
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal([(IPAddress.Loopback, TimeSpan.Zero)], users.Recent(hasTls: false, 5));

        second();
        _time.Advance(TimeSpan.FromSeconds(7));

        Assert.Equal([(IPAddress.Loopback, TimeSpan.FromSeconds(7))], users.Recent(hasTls: false, 5));
        Assert.Empty(users.Recent(hasTls: true, 5));
    }

    [Fact]
    public void Clients_beyond_the_limit_lose_their_address_but_still_count()
    {
        var users = new PortUsers(_time);
        for (int number = 0; number < 2 * PortUsers.AddressesMax; number++)
            users.Enter(new IPAddress(number), hasTls: true);
        users.Enter(IPAddress.Loopback, hasTls: false);

        Assert.Equal(PortUsers.AddressesMax + 1, users.Recent(hasTls: true, int.MaxValue).Count);
        Assert.Equal([(IPAddress.None, TimeSpan.Zero)], users.Recent(hasTls: false, 5));
    }
}
