using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.Endpoints;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

public class OutcomeReplyTests
{
    [Fact]
    public void UsesPatroniStatusCode_ForEveryOutcome()
    {
        var expected = new Dictionary<RequestOutcome, int>
        {
            [RequestOutcome.Done] = 200,
            [RequestOutcome.Scheduled] = 202,
            [RequestOutcome.Invalid] = 400,
            [RequestOutcome.NotFound] = 404,
            [RequestOutcome.Conflict] = 409,
            [RequestOutcome.PreconditionFailed] = 412,
            [RequestOutcome.NotAllowed] = 500,
            [RequestOutcome.FailsafeDisabled] = 502,
            [RequestOutcome.Unavailable] = 503,
            [RequestOutcome.Failed] = 503,
            [RequestOutcome.InternalError] = 500,
        };
        Assert.All(Enum.GetValues<RequestOutcome>(), outcome =>
            Assert.Equal(expected[outcome], OutcomeReply.Create(outcome, "").Code)
        );
    }
}
