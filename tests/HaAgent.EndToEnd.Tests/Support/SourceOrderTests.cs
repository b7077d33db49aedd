namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>Checks <see cref="SourceOrder"/> quickly. The classes that rely on it take most of an hour.</summary>
[Quick]
[TestMethodOrderer(typeof(SourceOrder))]
public sealed class SourceOrderTests
{
    private static int _lastPosition;

    [Fact]
    public void RunsFirst() => AssertInOrder(1);

    [Fact]
    public void RunsSecond() => AssertInOrder(2);

    [Fact]
    public void RunsThird() => AssertInOrder(3);

    [Fact]
    public void RunsFourth() => AssertInOrder(4);

    private static void AssertInOrder(int position) =>
        Assert.InRange(Interlocked.Exchange(ref _lastPosition, position), 0, position - 1);
}
