using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Postgres.Tests;

public class A_promise_not_to_lead
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);

    private static Instant Now => Instant.Now(TestServer.Clock);

    private static Promise New(TimeSpan length) => new(new("a leader"), Now, Now + length);

    [Fact]
    public async Task Is_known_to_the_next_agent_of_the_same_data_directory()
    {
        await using var a = await TestServer.OpenAsync();
        Assert.Null(File(a).Read());
        var given = New(Ttl);
        Assert.True(await File(a).SaveAsync(given, TestServer.Stop));
        var found = File(a).Read()!;
        Assert.Equal((given.To, given.Until), (found.To, found.Until));
    }

    [Fact]
    public async Task Is_not_shortened_and_is_forgotten_when_it_is_over()
    {
        await using var a = await TestServer.OpenAsync();
        var file = File(a);
        var (longer, shorter) = (New(Ttl), New(Ttl / 2));
        Assert.True(await file.SaveAsync(longer, TestServer.Stop));
        Assert.True(await file.SaveAsync(shorter, TestServer.Stop));
        await file.ForgetAsync(shorter, TestServer.Stop);
        Assert.Equal(longer.Until, File(a).Read()!.Until);
        await file.ForgetAsync(longer, TestServer.Stop);
        Assert.Null(File(a).Read());
    }

    /// <summary>After a reboot, the elapsed time is unknown.</summary>
    [Fact]
    public async Task Counts_again_as_a_whole_after_a_reboot()
    {
        await using var a = await TestServer.OpenAsync();
        await File(a).SaveAsync(New(Ttl), TestServer.Stop);
        var path = $"{a.Options.DataDirectory}.haagent-promise";
        var parts = (await System.IO.File.ReadAllTextAsync(path, TestServer.Stop)).Split(' ', 2);
        await System.IO.File.WriteAllTextAsync(
            path,
            $"{Guid.NewGuid()} {parts[1].Replace(parts[1].Split(' ')[0], "17", StringComparison.Ordinal)}",
            TestServer.Stop
        );
        Assert.InRange(File(a).Read()!.Until - Now, Ttl * 0.9, Ttl);
    }

    [Fact]
    public async Task That_cannot_be_read_is_taken_for_a_long_one()
    {
        await using var a = await TestServer.OpenAsync();
        await System.IO.File.WriteAllTextAsync($"{a.Options.DataDirectory}.haagent-promise", "?", TestServer.Stop);
        Assert.True(File(a).Read()!.Until > Now + Ttl);
    }

    [Fact]
    public async Task CountsAsUnreadable_WhenItEndsBeyondAnyTimer()
    {
        await using var a = await TestServer.OpenAsync();
        await File(a).SaveAsync(New(TimeSpan.FromDays(10_000)), TestServer.Stop);
        Assert.InRange(File(a).Read()!.Until - Now, Ttl, TimeSpan.FromMinutes(1));
    }

    private static PromiseFile File(TestServer server) => new(server.Options, TestServer.Clock);
}
