// Apollo's cache for the typed API.
import { InMemoryCache } from "@apollo/client";

export const cache = new InMemoryCache({
  // By default, Apollo would merge the past versions of a node into the present one, since all have its `_id`.
  dataIdFromObject: ({ __typename, _cacheKey }) => (_cacheKey ? `${__typename}:${_cacheKey}` : false),
  // Without this list, Apollo drops the fields in `... on Error`.
  possibleTypes: { Error: ["Conflict", "Forbidden", "InvalidInput", "LimitExceeded", "NotFound", "Unavailable"] },
});
