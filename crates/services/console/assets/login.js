// A refused login is the answer to a POST. This makes its entry in the history a GET, to which the browser can go back.
history.replaceState(null, "", location.href);
